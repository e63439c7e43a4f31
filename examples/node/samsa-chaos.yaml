command: node --no-warnings billing.ts
topics:
  - name: orders
    records:
      - { key: ada, value: tea }
      - { key: bob, value: milk }
      - { key: eve, value: bread }
  - name: invoices

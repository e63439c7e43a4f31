command: node --no-warnings --import tsx billing.ts
topics:
  - name: orders
    records:
      - { key: ada, value: tea }
      - { key: bob, value: milk }
      - { key: eve, value: bread }
  - name: invoices

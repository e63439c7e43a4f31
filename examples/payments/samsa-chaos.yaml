command: node --no-warnings payments.ts
api: 18080
api-response: '201 {"status":"succeeded"}'
exactly-once: true # a repeated call is a bug
topics:
  - name: orders
    records:
      - { key: ada, value: { json: { id: order-1, cents: 450 } } }
      - { key: bob, value: { json: { id: order-2, cents: 1200 } } }
      - { key: eve, value: { json: { id: order-3, cents: 799 } } }

topics:
  - name: orders
    partitions: 3
  - name: customers
    records:
      - { key: ada, value: { json: { email: ada@example.com } } }
      - { key: bob, value: { json: { email: bob@example.com } } }
      - { key: eve, value: { json: { email: eve@example.com } } }
schemas:
  - subject: orders-value
    schema:
      type: record
      name: Order
      fields:
        - { name: item, type: string }
        - { name: quantity, type: int }

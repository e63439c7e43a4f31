topics:
  - name: orders
    partitions: 2
    records:
      - { partition: 0, key: order-1, value: tea }
      - { partition: 0, key: order-2, value: milk }
      - { partition: 0, key: order-3, value: bread }
      - { partition: 0, key: order-4, value: tea }
      - { partition: 1, key: order-5, value: jam }
      - { partition: 1, key: order-6, value: tea }
      - { partition: 1, key: order-7, value: milk }
      - { partition: 1, key: order-8, value: eggs }
  - name: invoices
    partitions: 2

topics:
  - name: products
    partitions: 2
    records:
      - { key: tea, value: '3' }

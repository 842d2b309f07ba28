instances: 2

window: 4

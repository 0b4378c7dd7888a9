window: 4
schema: {time: date}

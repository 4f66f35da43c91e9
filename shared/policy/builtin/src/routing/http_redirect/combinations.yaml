other: [{path: /items}]

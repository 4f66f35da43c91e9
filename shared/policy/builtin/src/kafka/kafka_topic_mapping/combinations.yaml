good: {kafka: {topic: support.orders.v2}}

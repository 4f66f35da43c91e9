good: {kafka: {topic: support.orders}}
bad:
  - {kafka: {topic: sales.orders}, reason: not allowed}

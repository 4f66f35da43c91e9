good: {kafka: {topic: payments.eu}}
bad:
  - {kafka: {acks: 1}, reason: acks}

good:
  headers: {eventType: order.created}
bad:
  - {headers: {eventType: order.paid}, reason: Drop}

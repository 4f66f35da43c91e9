# Connections and requests have no unit.
configuration: {limit: {unit: null}}
bad:
  - {kafka: {perSecond: 11}, reason: over the limit}

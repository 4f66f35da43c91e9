# No window ends during a test.
configuration: {rate: {periodTimeUnit: MINUTES}}
bad:
  - {times: 3, reason: RATE_LIMIT_TOO_MANY_REQUESTS}

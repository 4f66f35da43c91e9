# No slice ends during a test.
configuration: {spike: {limit: 1, periodTime: 10, periodTimeUnit: MINUTES}}
bad:
  - {times: 2, reason: SPIKE_ARREST_TOO_MANY_REQUESTS}

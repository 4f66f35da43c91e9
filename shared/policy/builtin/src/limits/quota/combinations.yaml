bad:
  - {times: 2, reason: QUOTA_TOO_MANY_REQUESTS}

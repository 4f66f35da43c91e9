bad:
  - {body: {max_tokens: 600000}, times: 2, reason: TOKEN_RATE_LIMIT_TOO_MANY_REQUESTS}

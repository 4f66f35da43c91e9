configuration: {limit: 50, periodTime: 10}
good:
  body: {query: "{ allPeople(first: 20) { people { name } } }"}
bad:
  - {times: 2, reason: GRAPHQL_RATE_LIMIT_TOO_MANY_REQUESTS}

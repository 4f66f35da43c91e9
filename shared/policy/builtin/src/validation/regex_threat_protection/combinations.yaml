bad:
  - {body: {name: drop table orders}, reason: REGEX_THREAT_BODY_DETECTED}

configuration: {timeout: 30000}
service: {session=right: ""}
good:
  headers: {Cookie: session=right}
bad:
  - {headers: {Cookie: session=wrong}, reason: denied by the service}

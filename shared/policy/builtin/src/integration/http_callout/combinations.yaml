service:
  /acme: {name: ann}
effect: "{#context.attributes['user']}"

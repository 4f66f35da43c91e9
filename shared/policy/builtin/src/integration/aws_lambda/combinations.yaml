# The default is a host of AWS.
configuration: {endpoint: "http://service"}
service:
  /functions/price: {price: 12}
effect: "{#context.attributes['price']}"

configuration: {target: "http://service"}

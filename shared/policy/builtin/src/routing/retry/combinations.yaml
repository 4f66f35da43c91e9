configuration: {timeout: 30000}

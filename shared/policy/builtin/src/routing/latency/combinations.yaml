configuration: {timeUnit: MILLISECONDS}

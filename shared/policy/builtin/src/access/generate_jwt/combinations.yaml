effect: "{#context.attributes['jwt.generated'].length()}"

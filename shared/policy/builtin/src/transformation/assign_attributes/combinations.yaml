effect: "{#context.attributes['label']}"

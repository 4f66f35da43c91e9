# The URLs of the example would get the address of a mock.
configuration: {fromRegex: "backend:8080(?<path>/[a-z0-9/]*)", toReplacement: "{#groupName['path']}"}
good: {body: {link: "backend:8080/items"}}

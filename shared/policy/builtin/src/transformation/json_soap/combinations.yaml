good: {method: GET, path: /Shop/getItems}

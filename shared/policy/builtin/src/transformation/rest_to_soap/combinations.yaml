good: {body: {id: 7}}

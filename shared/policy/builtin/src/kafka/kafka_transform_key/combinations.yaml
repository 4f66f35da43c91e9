good: {body: {customer: {id: c-1}}}

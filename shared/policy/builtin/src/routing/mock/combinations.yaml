neverForwards: It replaces the endpoint.

just: [a, thing
without: end

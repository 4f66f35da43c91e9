volatile: {time: '\d{4}-\d\d-\d\dT[\d:.]+Z'}

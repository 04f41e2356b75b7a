module moldau/serdes

go 1.27

require github.com/confluentinc/confluent-kafka-go/v2 v2.16.1

module moldau/kafkatest

go 1.27

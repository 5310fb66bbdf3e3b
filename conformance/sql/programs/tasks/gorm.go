package main

import (
	"fmt"
	"os"

	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
)

type Author struct {
	gorm.Model
	Name  string `gorm:"size:40;uniqueIndex"`
	Age   int    `gorm:"default:18;check:age > 0"`
	Books []Book `gorm:"many2many:writings"`
}

type Book struct {
	ID    uint
	Title string `gorm:"default:none"`
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	db, err := gorm.Open(postgres.Open(os.Getenv("DATABASE_URL")), &gorm.Config{Logger: logger.Discard})
	must(err)
	must(db.AutoMigrate(&Author{}))
	must(db.Transaction(func(tx *gorm.DB) error { return tx.Create(&Author{Name: "Ann", Books: []Book{{}}}).Error }))
	must(db.AutoMigrate(&Author{}))
	upsert := clause.OnConflict{Columns: []clause.Column{{Name: "name"}}, UpdateAll: true}
	must(db.Clauses(upsert).Create(&Author{Name: "Ann", Age: 40}).Error)
	var found Author
	must(db.Preload("Books").First(&found).Error)
	fmt.Println(found.Name, found.Age, found.Books)
}

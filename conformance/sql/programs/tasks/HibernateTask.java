import jakarta.persistence.*;
import org.hibernate.cfg.Configuration;

public class HibernateTask {
  @Entity(name = "Author")
  public static class Author {
    @Id @GeneratedValue Long id;
    String name = "Ann";
  }

  @Entity(name = "Book")
  public static class Book {
    @Id long id = 1;
    @ManyToOne Author author;
    java.math.BigDecimal price = java.math.BigDecimal.TEN;
  }

  public static void main(String[] args) {
    var url = java.net.URI.create(System.getenv("DATABASE_URL"));
    var jdbc = "jdbc:postgresql://%s:%d%s".formatted(url.getHost(), url.getPort(), url.getPath());
    java.util.logging.LogManager.getLogManager().reset();
    System.out.println(org.hibernate.Version.getVersionString());
    for (var mode : "create update validate".split(" ")) {
      var configuration =
          new Configuration()
              .addAnnotatedClasses(Author.class, Book.class)
              .setProperty("hibernate.connection.url", jdbc + "?user=" + url.getUserInfo())
              .setProperty("hibernate.hbm2ddl.halt_on_error", "true")
              .setProperty("hibernate.hbm2ddl.auto", mode);
      try (var factory = configuration.buildSessionFactory()) {
        var book = new Book();
        book.author = new Author();
        factory.inTransaction(session -> session.persist(book.author));
        factory.inStatelessTransaction(session -> session.upsert(book));
        factory.inTransaction(
            session -> {
              var found = session.find(Book.class, 1L, LockModeType.PESSIMISTIC_WRITE);
              System.out.println(found.author.name + " " + found.price);
            });
      }
    }
  }
}

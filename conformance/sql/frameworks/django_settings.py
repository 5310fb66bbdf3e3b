import os

DATABASES = {
    alias: {"ENGINE": "django.db.backends.postgresql", "NAME": alias, "PORT": os.environ["PGPORT"]}
    for alias in ("default", "other")
}
SECRET_KEY = "for the tests"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = False

# Migrates, validates, loads fixtures, and dumps the schema and loads it again.
require 'active_record'
require 'active_record/fixtures'

puts ActiveRecord.version
ActiveRecord::Base.establish_connection(ENV['DATABASE_URL'])
ActiveRecord::Migration.verbose = false
File.write('1_create_blog.rb', <<~RUBY)
  class CreateBlog < ActiveRecord::Migration[6.1]
    def change
      enable_extension 'pgcrypto'
      create_table :users, comment: 'People' do |t|
        t.string :email, null: false, index: { unique: true }
        t.boolean :admin, default: false
        t.uuid :token, default: -> { 'gen_random_uuid()' }
        t.timestamps
        t.index 'lower(email)', name: 'by_email'
      end
      create_table :articles do |t|
        t.references :user, null: false, foreign_key: { on_delete: :cascade }
        t.string :state, default: 'draft', limit: 20
        t.decimal :price, precision: 8, scale: 2, default: 0
        t.text :tags, array: true, default: []
        t.jsonb :facts, default: {}
        t.integer :lock_version, default: -1
        t.check_constraint "price >= 0 and state <> ''", name: 'sound'
        t.index :state, where: "state <> 'draft'", opclass: :varchar_pattern_ops
      end
      rename_table :articles, :posts
      rename_column :posts, :facts, :details
    end
  end
RUBY
migrations = ActiveRecord::MigrationContext.new('.', ActiveRecord::SchemaMigration)
migrations.migrate

class User < ActiveRecord::Base
  has_many :posts
  validates :email, uniqueness: { case_sensitive: false }
end

class Post < ActiveRecord::Base
  belongs_to :user
end

File.write('posts.yml', "first: { user: ann, price: 2.5 }\n")
File.write('users.yml', "ann: { email: ann@example.org }\n")
ActiveRecord::FixtureSet.create_fixtures('.', %w[posts users], 'posts' => Post, 'users' => User)
p User.create(email: 'ANN@example.org').errors.full_messages
User.create!(email: 'bob@example.org').posts.create!(tags: %w[a b], details: { n: 1 })
User.upsert_all([{ email: 'bob@example.org', admin: true, created_at: Time.now, updated_at: Time.now }], unique_by: :email)
Post.last.then { |post| post.with_lock { post.update!(state: 'live') } }
p Post.joins(:user).order(:id).pluck(:id, :email, :admin, :state, :price, :tags, :details)

File.open('schema.rb', 'w') { |file| ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, file) }
puts File.read('schema.rb')
migrations.rollback
load './schema.rb'
ActiveRecord::SchemaDumper.dump
